// Reads a command line by the rules of redis-server, which differ from those of `ringlet serve`: the
// first word is the file whatever its name, and a value may begin with hyphens.

import { isDirectiveName } from "../../conf/redis/names.ts";
import { splitLine } from "../../conf/redis/words.ts";
import { UsageError } from "../arguments/given.ts";

export interface ServerArguments {
  readonly confFile: string | undefined;
  /** The directives of the standard input and of the flags, each as its words. */
  readonly directives: readonly (readonly string[])[];
  /** The arguments that are not directives, such as `--stats-listen` and its value. */
  readonly others: readonly string[];
}

/** As the first or last argument, this word stands for directives on the standard input. */
const INPUT = "-";

/** Throws UsageError. */
export function readServerArguments(
  written: readonly string[],
  readInput: () => string,
): ServerArguments {
  const args = [...written];
  const confFile = args[0]?.startsWith("-") ? undefined : args.shift();
  const inputAt = [0, args.length - 1].find((at) => args[at] === INPUT);
  if (inputAt !== undefined) args.splice(inputAt, 1);
  const lines = inputAt === undefined ? [] : readInput().split(/\r\n|\r|\n/);
  const directives = lines
    .map((line, i) => wordsOf(line, `line ${i + 1} of the standard input`))
    .filter((words) => words.length > 0);
  const others: string[] = [];
  for (const [name, ...values] of flagsOf(args)) {
    if (name!.startsWith("--") && isDirectiveName(name!.slice(2))) {
      directives.push([name!.slice(2), ...values]);
    } else others.push(name!, ...values);
  }
  return { confFile: confFile || undefined, directives, others };
}

/** Groups the arguments into flags with their values. */
function flagsOf(args: readonly string[]): string[][] {
  const flags: string[][] = [];
  for (const arg of args) {
    const last = flags.at(-1);
    // A password may begin with two hyphens. A directive in its place means that it is missing.
    const needsValue = last?.length === 1 && /^--(requirepass|masterauth)$/i.test(last[0]!);
    const isFlag = arg.startsWith("--") && (!needsValue || isDirectiveName(arg.slice(2)));
    if (last !== undefined && !isFlag) last.push(arg);
    else if (/^--[\w.-]+=/.test(arg)) flags.push(arg.split(/=(.*)/s, 2));
    // A flag and its values in one argument are quoted like a line of redis.conf.
    else flags.push(isFlag ? wordsOf(arg, arg.split(/\s/, 1)[0]!) : [arg]);
  }
  // Without a shell, the quotes of an empty value remain, and Redis removes them for --save.
  return flags.map((flag) => (/^--save (""|'')$/i.test(flag.join(" ")) ? ["--save", ""] : flag));
}

function wordsOf(line: string, place: string): string[] {
  const split = splitLine(line);
  if ("fault" in split) throw new UsageError(`${place}: ${split.fault}`);
  return [...split.words];
}
