// The kernels that prepare the operands of sppark's FFTs and MSMs. `Card` in post-prover describes what each one computes.
//
// sppark's field types have other members on the host, so nvcc's pass for the host must skip the bodies.
#pragma once

constexpr uint32_t BLOCK_THREADS = 256;

static uint32_t blocks_for(uint32_t threads) {
    return (threads + BLOCK_THREADS - 1) / BLOCK_THREADS;
}

static __device__ uint32_t thread_index() {
    return blockIdx.x * blockDim.x + threadIdx.x;
}

// One thread for each coordinate. The file has the imaginary part first, so reversing all bytes also puts the parts in order.
template <int DEGREE> __launch_bounds__(BLOCK_THREADS) __global__ void decode(uint32_t* words, uint32_t coordinates, uint32_t* found_zero) {
#ifdef __CUDA_ARCH__
    constexpr int WORDS = sizeof(fp_t) / sizeof(uint32_t);
    if (thread_index() >= coordinates) return;
    uint32_t* coordinate = words + size_t{thread_index()} * WORDS * DEGREE;
    fp_t parts[DEGREE];
    uint32_t any_bits = 0;
#pragma unroll
    for (int word = 0; word < WORDS * DEGREE; word++) {
        const uint32_t big_endian = coordinate[WORDS * DEGREE - 1 - word];
        parts[word / WORDS][word % WORDS] = __byte_perm(big_endian, 0, 0x0123);
        any_bits |= big_endian;
    }
    if (any_bits == 0) *found_zero = 1;
#pragma unroll
    for (int part = 0; part < DEGREE; part++) {
        parts[part].to();
        reinterpret_cast<fp_t*>(coordinate)[part] = parts[part];
    }
#endif
}

#ifdef __CUDA_ARCH__
// a^(p - 2), which is zero for zero. Unlike sppark's inversion, it takes the same steps for every input.
static __device__ fp_t invert(const fp_t& a) {
    fp_t power = a;
#pragma unroll 1
    for (int bit = fp_t::nbits - 2; bit >= 0; bit--) {
        const uint32_t word = device::BLS12_381_P[bit / 32] - (bit < 32 ? 2 : 0);
        power.sqr();
        if (word >> bit % 32 & 1) power *= a;
    }
    return power;
}

// The conjugate, divided by the norm. All threads of the warp must call it.
static __device__ fp2_t invert(const fp2_t& a) {
    const fp_mont part = a;
    const fp_mont square = part * part;
    fp_mont other_square;
#pragma unroll
    for (size_t word = 0; word < square.len(); word++) other_square[word] = __shfl_xor_sync(0xffffffff, square[word], 1);
    fp_mont inverse = part * invert(fp_t{square + other_square});
    return inverse.cneg(threadIdx.x & 1);
}
#endif

// One thread for each column. In G2, sppark spreads an element over two neighbouring threads.
template <class field_t> __launch_bounds__(BLOCK_THREADS) __global__ void sum_rows(uint32_t* words, uint32_t width, uint32_t rows) {
#ifdef __CUDA_ARCH__
    using affine_t = Affine_t<field_t>;
    const auto* points = reinterpret_cast<const typename affine_t::mem_t*>(words);
    const uint32_t column = thread_index() / field_t::degree;
    // An inversion needs the whole warp, so the threads behind the last column stay, with an empty sum.
    const bool has_column = column < width;
    xyzz_t<field_t> sum;
    sum.inf();
    for (uint32_t row = 0; has_column && row < rows; row++) {
        const affine_t point = points[row * width + column];
        sum.uadd(point);
    }
    __syncwarp();

    // sppark converts to affine coordinates only on the host. The point at infinity becomes (0, 0), as its MSM expects.
    const field_t* parts = reinterpret_cast<const field_t*>(&sum);
    const field_t x = parts[0], y = parts[1], z_cubed = parts[2], z_squared = parts[3];
    const field_t per_z_cubed = invert(z_cubed);
    const field_t per_z = per_z_cubed * z_squared;
    const field_t affine_x = x * per_z * per_z;
    const field_t affine_y = y * per_z_cubed;
    if (!has_column) return;
    auto* coordinates = reinterpret_cast<typename field_t::mem_t*>(words) + 2 * column;
    coordinates[0] = affine_x;
    coordinates[1] = affine_y;
#endif
}

__launch_bounds__(BLOCK_THREADS) __global__
void gather(fr_t* to, const fr_t* from, const uint32_t* offsets, uint32_t width, uint32_t stride, uint32_t count) {
#ifdef __CUDA_ARCH__
    const uint32_t index = thread_index();
    if (index >= count) return;
    const uint32_t column = index % width;
    to[index] = from[index / width * stride + (offsets ? offsets[column] : column)];
#endif
}

__launch_bounds__(BLOCK_THREADS) __global__ void multiply(fr_t* product, const fr_t* a, const fr_t* b, uint32_t count) {
#ifdef __CUDA_ARCH__
    const uint32_t index = thread_index();
    if (index >= count) return;
    const fr_t first = a[index], second = b[index];
    product[index] = first * second;
#endif
}

__launch_bounds__(BLOCK_THREADS) __global__ void subtract_and_scale(fr_t* a, const fr_t* c, fr_t factor, uint32_t count) {
#ifdef __CUDA_ARCH__
    const uint32_t index = thread_index();
    if (index >= count) return;
    const fr_t minuend = a[index], subtrahend = c[index];
    a[index] = (minuend - subtrahend) * factor;
#endif
}
