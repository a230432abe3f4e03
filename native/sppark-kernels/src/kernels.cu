// C entry points for sppark's templates. This file defines no kernel of its own.

#include <ff/bls12-381-fp2.hpp>

#include <ec/jacobian_t.hpp>
#include <ec/xyzz_t.hpp>

#define SPPARK_DONT_INSTANTIATE_TEMPLATES
#include <msm/pippenger.cuh>
#include <ntt/ntt.cuh>

// An exception must not unwind into Rust. Selecting the GPU also restores the CUDA context, which bellperson replaces.
template <class Call> static RustError on_gpu(Call call) {
    try {
        // sppark reports every error of this call as a missing device, even a driver that is too old.
        int devices;
        CUDA_OK(cudaGetDeviceCount(&devices));
        return call(select_gpu(0));
    } catch (const std::exception& error) {
        return RustError{-1, error.what()};
    }
}

template <class bucket_t, class point_t, class affine_t>
static RustError msm(point_t* sum, const affine_t* points, const fr_t* scalars, size_t count) {
    return on_gpu([&](const gpu_t&) {
        // After a device fault, msm_t's destructor throws, which would abort the process. An exception leaks it instead.
        auto* pippenger = new msm_t<bucket_t, point_t, affine_t, fr_t>{nullptr, count};
        RustError result = pippenger->invoke(*sum, slice_t<affine_t>{points, count}, scalars, /* Montgomery scalars: */ false);
        delete pippenger;
        return result;
    });
}

extern "C" RustError::by_value poster_msm_g1(jacobian_t<fp_t>* sum, const Affine_t<fp_t>* points, const fr_t* scalars, size_t count) {
    return msm<xyzz_t<fp_t>>(sum, points, scalars, count);
}

extern "C" RustError::by_value poster_msm_g2(jacobian_t<fp2_t>* sum, const Affine_t<fp2_t>* points, const fr_t* scalars, size_t count) {
    return msm<xyzz_t<fp2_t>>(sum, points, scalars, count);
}

extern "C" RustError::by_value poster_fft(fr_t* values, uint32_t log_size, bool inverse, bool coset) {
    return on_gpu([&](const gpu_t& gpu) {
        return NTT::Base(gpu, values, log_size, NTT::InputOutputOrder::NN, inverse ? NTT::Direction::inverse : NTT::Direction::forward,
                         coset ? NTT::Type::coset : NTT::Type::standard);
    });
}

extern "C" int poster_cuda_toolkit() {
    return CUDART_VERSION;
}
