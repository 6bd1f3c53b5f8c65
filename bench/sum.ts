/** Adds up a list that is not empty. */
export const sum = (values: readonly number[]): number => values.reduce((all, one) => all + one);
