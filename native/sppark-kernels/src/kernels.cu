// C entry points for sppark's templates, and the few small kernels that prepare their operands on the card.
//
// Every entry point returns only when the card has finished its work. Copies have a stream of their own, so other threads can copy
// while a kernel runs.

#include <ff/bls12-381-fp2.hpp>

#include <ec/jacobian_t.hpp>
#include <ec/xyzz_t.hpp>

#define SPPARK_DONT_INSTANTIATE_TEMPLATES
#include <msm/pippenger.cuh>
#include <ntt/ntt.cuh>

#include "operands.cuh"

using Status = RustError::by_value;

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

template <class Call> static RustError finish(Call call) {
    return on_gpu([&](const gpu_t& gpu) {
        call(gpu);
        CUDA_OK(cudaGetLastError());
        gpu.sync();
        return RustError{};
    });
}

template <class Call> static RustError finish_copy(Call call) {
    return on_gpu([&](const gpu_t& gpu) {
        static const stream_t& copies = *new stream_t{gpu.id()};
        call(copies);
        copies.sync();
        return RustError{};
    });
}

static cudaMemPool_t memory_pool(const gpu_t& gpu) {
    cudaMemPool_t pool;
    CUDA_OK(cudaDeviceGetDefaultMemPool(&pool, gpu.cid()));
    return pool;
}

extern "C" int poster_cuda_toolkit() {
    return CUDART_VERSION;
}

extern "C" Status poster_open() {
    return finish([](const gpu_t& gpu) {
        // By default, a thread spins while it waits for the card. The synthesis needs those cores.
        CUDA_OK(cudaSetDeviceFlags(cudaDeviceScheduleBlockingSync));
        // sppark allocates for each MSM. The pool keeps that memory until `poster_trim`, because mapping it anew takes long.
        uint64_t kept_bytes = UINT64_MAX;
        CUDA_OK(cudaMemPoolSetAttribute(memory_pool(gpu), cudaMemPoolAttrReleaseThreshold, &kept_bytes));
        // The first use of any kernel makes the driver compile all of them, if we have no machine code for this card.
        cudaFuncAttributes attributes;
        CUDA_OK(cudaFuncGetAttributes(&attributes, multiply));
    });
}

extern "C" Status poster_free_bytes(size_t* free_bytes) {
    return finish([&](const gpu_t&) {
        size_t total_bytes;
        CUDA_OK(cudaMemGetInfo(free_bytes, &total_bytes));
    });
}

extern "C" Status poster_allocate(void** start, size_t bytes) {
    return finish([&](const gpu_t&) { CUDA_OK(cudaMalloc(start, bytes)); });
}

extern "C" Status poster_free(void* start) {
    return finish([&](const gpu_t&) { CUDA_OK(cudaFree(start)); });
}

// sppark frees its memory asynchronously, so the pool can return it to the driver only after a synchronization.
extern "C" Status poster_trim() {
    return finish([](const gpu_t& gpu) {
        gpu.sync();
        CUDA_OK(cudaMemPoolTrimTo(memory_pool(gpu), 0));
    });
}

extern "C" Status poster_allocate_pinned(void** start, size_t bytes) {
    return on_gpu([&](const gpu_t&) {
        CUDA_OK(cudaHostAlloc(start, bytes, cudaHostAllocDefault));
        return RustError{};
    });
}

extern "C" Status poster_upload(uint8_t* to, const uint8_t* from, size_t bytes) {
    return finish_copy([&](const stream_t& copies) { copies.HtoD(to, from, bytes); });
}

extern "C" Status poster_download(uint8_t* to, const uint8_t* from, size_t bytes) {
    return finish_copy([&](const stream_t& copies) { copies.DtoH(to, from, bytes); });
}

extern "C" Status poster_zero(uint8_t* start, size_t bytes) {
    return finish([&](const gpu_t& gpu) { gpu.bzero(start, bytes); });
}

extern "C" Status poster_decode(uint32_t* points, uint32_t count, bool in_g2, uint32_t* found_zero) {
    const auto kernel = in_g2 ? decode<2> : decode<1>;
    return finish([&](const gpu_t& gpu) { kernel<<<blocks_for(2 * count), BLOCK_THREADS, 0, gpu>>>(points, 2 * count, found_zero); });
}

extern "C" Status poster_sum_rows(uint32_t* points, uint32_t width, uint32_t rows, bool in_g2) {
    const auto kernel = in_g2 ? sum_rows<fp2_t> : sum_rows<fp_t>;
    const uint32_t threads = in_g2 ? 2 * width : width;
    return finish([&](const gpu_t& gpu) { kernel<<<blocks_for(threads), BLOCK_THREADS, 0, gpu>>>(points, width, rows); });
}

extern "C" Status poster_gather(fr_t* to, const fr_t* from, const uint32_t* offsets, uint32_t width, uint32_t stride, uint32_t count) {
    return finish([&](const gpu_t& gpu) { gather<<<blocks_for(count), BLOCK_THREADS, 0, gpu>>>(to, from, offsets, width, stride, count); });
}

extern "C" Status poster_multiply(fr_t* product, const fr_t* a, const fr_t* b, uint32_t count) {
    return finish([&](const gpu_t& gpu) { multiply<<<blocks_for(count), BLOCK_THREADS, 0, gpu>>>(product, a, b, count); });
}

extern "C" Status poster_subtract_and_scale(fr_t* a, const fr_t* c, const fr_t* factor, uint32_t count) {
    return finish([&](const gpu_t& gpu) { subtract_and_scale<<<blocks_for(count), BLOCK_THREADS, 0, gpu>>>(a, c, *factor, count); });
}

extern "C" Status poster_fft(fr_t* values, uint32_t log_size, bool inverse, bool coset) {
    const auto direction = inverse ? NTT::Direction::inverse : NTT::Direction::forward;
    const auto type = coset ? NTT::Type::coset : NTT::Type::standard;
    return finish([&](const gpu_t& gpu) { NTT::Base_dev_ptr(gpu, values, log_size, NTT::InputOutputOrder::NN, direction, type); });
}

// On the card, the scalars are in Montgomery form. On the host they are integers, and sppark copies both operands in batches.
// sppark chooses the width of its windows as for `sized_for` terms.
template <class field_t>
static RustError msm(void* result, void* points, fr_t* scalars, size_t count, size_t sized_for, bool is_on_card) {
    using point_t = jacobian_t<field_t>;
    using affine_t = Affine_t<field_t>;
    point_t& sum = *static_cast<point_t*>(result);
    affine_t* bases = static_cast<affine_t*>(points);
    return on_gpu([&](const gpu_t&) {
        // After a device fault, msm_t's destructor throws, which would abort the process. An exception leaks it instead.
        auto* pippenger = new msm_t<xyzz_t<field_t>, point_t, affine_t, fr_t>{nullptr, sized_for};
        RustError status = is_on_card
            ? pippenger->invoke(sum, dev_ptr_t<affine_t>{bases, count}, count, dev_ptr_t<fr_t>{scalars, count}, true)
            : pippenger->invoke(sum, slice_t<affine_t>{bases, count}, scalars, false);
        delete pippenger;
        return status;
    });
}

extern "C" Status poster_msm(void* sum, void* points, fr_t* scalars, size_t count, size_t sized_for, bool in_g2, bool is_on_card) {
    return (in_g2 ? msm<fp2_t> : msm<fp_t>)(sum, points, scalars, count, sized_for, is_on_card);
}
