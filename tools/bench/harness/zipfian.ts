/** The request distribution of YCSB, from Gray et al., "Quickly Generating Billion-Record Synthetic Databases". */
const theta = 0.99;

/** Returns a function that maps a uniform number in [0, 1) to a rank below `count`. Rank 0 is the most frequent. */
export function zipfian(count: number): (uniform: number) => number {
  let zeta = 0;
  for (let rank = 1; rank <= count; rank += 1) zeta += rank ** -theta;
  const zetaOfTwo = 1 + 2 ** -theta;
  const eta = (1 - (2 / count) ** (1 - theta)) / (1 - zetaOfTwo / zeta);
  return (uniform) => {
    if (uniform * zeta < zetaOfTwo) return uniform * zeta < 1 ? 0 : 1;
    return Math.min(count - 1, Math.floor(count * (eta * uniform - eta + 1) ** (1 / (1 - theta))));
  };
}
