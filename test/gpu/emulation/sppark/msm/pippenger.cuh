// Replaces sppark's device MSM with its CPU MSM. Both take the same types, so this tests our data layout but no device code.
#include <stdexcept>

#include <msm/pippenger.hpp>
#include <util/rusterror.h>

#include "../../control.h"

struct gpu_t {};

extern "C" int cuGetErrorString(int, const char**);

// Throws as sppark's CUDA_OK does. The runtime has the same codes as the driver in libcuda.c.
static void fail_if(const char* fault, int code) {
    const char* text;
    cuGetErrorString(code, &text);
    if (is_set(fault)) throw std::runtime_error(std::string("cudaGetLastError()@sppark/ntt/ntt.cuh:1 failed: \"") + text + '"');
}

static gpu_t select_gpu(int) {
    fail_if("fail-memory", 2);
    fail_if("fail-load", 209);
    on_launch("sppark");
    fail_if("fail-launch", 719);
    fail_if("lost", 999);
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
