// Replaces sppark's device FFT with a textbook one that uses sppark's roots of unity and coset generator.
#include <vector>

#include <ntt/parameters/bls12_381.h>

struct NTT {
    enum class InputOutputOrder { NN };
    enum class Direction { forward, inverse };
    enum class Type { standard, coset };

    static RustError Base(const gpu_t&, fr_t* values, uint32_t log, InputOutputOrder, Direction direction, Type type) {
        const bool inverse = direction == Direction::inverse, coset = type == Type::coset;
        if (coset && !inverse) scale(values, log, fr_t::one(), group_gen);
        const std::vector<fr_t> input(values, values + (1 << log));
        fft(values, input.data(), 1, log, inverse ? inverse_roots_of_unity : forward_roots_of_unity);
        if (inverse) scale(values, log, domain_size_inverse[log], coset ? group_gen_inverse : fr_t(fr_t::one()));
        return {};
    }

    static void scale(fr_t* values, uint32_t log, fr_t factor, fr_t step) {
        for (int i = 0; i < 1 << log; i++, factor *= step) values[i] *= factor;
    }

    static void fft(fr_t* out, const fr_t* in, size_t stride, uint32_t log, const fr_t* roots) {
        if (log == 0) return void(*out = *in);
        const size_t half = 1 << (log - 1);
        fft(out, in, 2 * stride, log - 1, roots);
        fft(out + half, in + stride, 2 * stride, log - 1, roots);
        scale(out + half, log - 1, fr_t::one(), roots[log]);
        for (size_t i = 0; i < half; i++) {
            const fr_t odd = out[half + i];
            out[half + i] = out[i] - odd;
            out[i] += odd;
        }
    }
};
