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

template <class bucket_t, class point_t, class affine_t, class scalar_t> struct msm_t {
    msm_t(const affine_t*, size_t) {}

    RustError invoke(point_t& sum, slice_t<affine_t> points, const scalar_t* scalars, bool montgomery) {
        mult_pippenger<bucket_t>(sum, points.data(), points.size(), scalars, montgomery, nullptr);
        if (is_set("sppark-miscalculates")) sum.dbl();
        return {};
    }
};
