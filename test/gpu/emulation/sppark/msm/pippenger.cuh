// Replaces sppark's device MSM with its CPU MSM. Both take the same types, so this tests our data layout but no device code.
#include <stdexcept>

#include <msm/pippenger.hpp>
#include <util/rusterror.h>

#include "../../control.h"

struct gpu_t {};

static gpu_t select_gpu(int) {
    if (is_set("sppark-throws")) throw std::runtime_error("out of memory");
    on_launch("sppark");
    return {};
}

template <class bucket_t, class point_t, class affine_t>
static RustError mult_pippenger(point_t* sum, const affine_t points[], size_t count, const fr_t scalars[], bool montgomery) {
    mult_pippenger<bucket_t>(*sum, points, count, scalars, montgomery, nullptr);
    if (is_set("sppark-miscalculates")) sum->dbl();
    return {};
}
