// Keeps the servers of tests out of the default data directory, which would be in the checkout.

/** Matches the arguments with which a test has already decided where the data is. */
const DECIDES = /^--(data|dir|save|appendonly|dbfilename|help)\b|\.conf$/;

/** Adds `--save ""` to the arguments of a `ringlet serve` that says nothing about storage. */
export function inMemory(args: readonly string[]): readonly string[] {
  if (args[0] !== "serve" || args.some((arg) => DECIDES.test(arg))) return args;
  return [...args, "--save", ""];
}
