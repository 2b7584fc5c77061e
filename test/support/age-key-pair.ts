/** An age key pair for tests. It protects no real data. */
export const testKeyPair = {
  identity: 'AGE-SECRET-KEY-1FP2MGHVN56Q3TJDQJ0EHYCPRSR3M48HKJENTZM7X9DWEGDV2TEXSMW0QDH',
  recipient: 'age1z7md2pdr9urg67u3yvlp3hwdej6sukrcn0e8fdmk9yk980qsyvwsdyye9w',
};
