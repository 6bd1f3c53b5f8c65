// Reads the options of `ringlet compare`.

import type { SideName } from "../../migration/compare/findings.ts";
import { PASSWORD_VARIABLES, SIDE_PASSWORD_VARIABLES } from "../arguments/environment.ts";
import { type GivenFlags, readNumber, UsageError } from "../arguments/given.ts";
import { type NodeAccess, readAddressAccess, readInstanceAccess } from "../connect/node-access.ts";
import { REPORT_FLAGS, SIDE_FLAGS } from "./compare-flags.ts";

export interface CompareOptions {
  readonly a: NodeAccess;
  readonly b: NodeAccess;
  readonly isJson: boolean;
  readonly toleranceMs: number;
  readonly maxListed: number;
  readonly isKeysOnly: boolean;
  readonly pattern: string | undefined;
  readonly isOneWay: boolean;
  readonly showsValues: boolean;
}

const MAX_TOLERANCE_MS = 86_400_000;
const MAX_LISTED = 1_000_000;

/** `operands` are the addresses of the sides that no flag names. Throws UsageError. */
export function readCompare(operands: readonly string[], given: GivenFlags): CompareOptions {
  const [json, tolerance, maxListed, keysOnly, match, oneWay, showValues] = REPORT_FLAGS;
  const instances = Object.values(SIDE_FLAGS).filter(({ instance }) => given.last(instance));
  const count = operands.length + instances.length;
  if (count !== 2) {
    // The arguments are not shown, because they may contain passwords.
    throw new UsageError(
      `ringlet compare needs two servers, and was given ${count}. For example: ringlet compare redis://10.0.0.9:6379 10.0.0.1:8102`,
    );
  }
  const addresses = [...operands];
  const pattern = given.last(match)?.value;
  return {
    a: readSide("A", addresses, given),
    b: readSide("B", addresses, given),
    isJson: given.last(json) !== undefined,
    toleranceMs: readNumber(given.lastOrDefault(tolerance), 0, MAX_TOLERANCE_MS),
    maxListed: readNumber(given.lastOrDefault(maxListed), 0, MAX_LISTED),
    isKeysOnly: given.last(keysOnly) !== undefined || pattern !== undefined,
    pattern,
    isOneWay: given.last(oneWay) !== undefined,
    showsValues: given.last(showValues) !== undefined,
  };
}

/** Removes the first of `addresses`, unless the side is an instance. */
function readSide(side: SideName, addresses: string[], given: GivenFlags): NodeAccess {
  const flags = SIDE_FLAGS[side];
  const [instance, secretFile] = [given.last(flags.instance), given.last(flags.secretFile)];
  try {
    if (instance !== undefined) return readInstanceAccess(given, instance, secretFile, flags.tls);
    if (secretFile !== undefined) {
      throw new UsageError(`${secretFile.from} applies only with --instance`);
    }
    const value = addresses.shift()!;
    if (/\.(?:rdb|aof|snapshot)["']?\s*$/i.test(value) && !value.includes("://")) {
      throw new UsageError(
        `${side} must be a server, not a file. Start an empty node with ringlet serve, load the file with ringlet snapshot import, and give the address of that node`,
      );
    }
    const variables = [SIDE_PASSWORD_VARIABLES[side], ...PASSWORD_VARIABLES];
    const access = readAddressAccess(given, { from: side, value }, flags.tls, variables);
    if (!access.database) return access;
    throw new UsageError(
      `a comparison covers all databases: remove /${access.database} from the end of the URL of ${side}`,
    );
  } catch (error) {
    throw error instanceof UsageError ? new UsageError(withFlagsOf(side, error.message)) : error;
  }
}

/** Rewrites the advice that operator commands share, so that it names the flags of one side. */
export function withFlagsOf(side: SideName, message: string): string {
  return message
    .replace(
      /--(?=(?:cacert|cert|key|instance|cluster-secret-file)\b)/g,
      `--${side.toLowerCase()}-`,
    )
    .replace(/with --node <host:port>|(?<=use )--node/g, `the argument ${side}`)
    .replace(/(?<=client address )the argument/, "as the argument")
    .replaceAll("--node", side)
    .replace(/(?<=[Ss]et )RINGLET_PASSWORD/g, SIDE_PASSWORD_VARIABLES[side]);
}
