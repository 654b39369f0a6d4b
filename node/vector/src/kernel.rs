//! The inner loops, with the SIMD that the CPU has.

use pulp::Arch;

/// So many numbers of a code are multiplied at once.
pub(crate) type Block = [i8; 32];
/// So many sums are kept side by side.
const LANES: usize = 8;

/// The dot product of two codes, which have no -128.
pub(crate) fn dot(arch: Arch, left: &[Block], right: &[Block]) -> i32 {
    #[cfg(target_arch = "x86_64")]
    if let Arch::V3(simd) = arch {
        return dot_with_avx2(simd, left, right);
    }
    let pairs = left.as_flattened().iter().zip(right.as_flattened());
    arch.dispatch(|| pairs.map(|(a, b)| i32::from(*a) * i32::from(*b)).fold(0, i32::wrapping_add))
}

#[cfg(target_arch = "x86_64")]
fn dot_with_avx2(simd: pulp::x86::V3, left: &[Block], right: &[Block]) -> i32 {
    use pulp::cast;
    simd.vectorize(
        #[inline(always)]
        || {
            let (avx2, mut sums) = (simd.avx2, cast([0_i32; LANES]));
            for (a, b) in left.iter().zip(right) {
                // One factor has to be unsigned, so the other gets its sign.
                let (a, b) =
                    (avx2._mm256_abs_epi8(cast(*a)), avx2._mm256_sign_epi8(cast(*b), cast(*a)));
                let pairs = avx2._mm256_maddubs_epi16(a, b);
                sums =
                    avx2._mm256_add_epi32(sums, avx2._mm256_madd_epi16(pairs, cast([1_i16; 16])));
            }
            cast::<_, [i32; LANES]>(sums).into_iter().fold(0, i32::wrapping_add)
        },
    )
}

/// The sum of a term over the pairs of two vectors' numbers. The order of additions is the same on all machines.
pub(crate) fn sum(left: &[u8], right: &[u8], term: impl Fn(f64, f64) -> f64) -> f64 {
    let [(left, left_rest), (right, right_rest)] =
        [left, right].map(|it| it.as_chunks::<4>().0.as_chunks::<LANES>());
    let term = |(a, b): (&[u8; 4], &[u8; 4])| {
        term(f32::from_le_bytes(*a).into(), f32::from_le_bytes(*b).into())
    };
    let sums = Arch::new().dispatch(
        #[inline(always)]
        || {
            let mut sums = [0.0; LANES];
            for (a, b) in left.iter().zip(right) {
                for (sum, pair) in sums.iter_mut().zip(a.iter().zip(b)) {
                    *sum += term(pair);
                }
            }
            sums
        },
    );
    sums.into_iter().chain(left_rest.iter().zip(right_rest).map(term)).sum()
}
