// Compares the writes that clients have sent with the data that a node has. It uses no code of Ringlet.

export interface Write {
  /** Each write sets a key with its number. A transfer does that in its transaction. */
  readonly number: number;
  readonly transfer?: { readonly from: number; readonly to: number; readonly amount: number };
  /** Times are in ms, on the clients' clock. */
  readonly sentAt: number;
  acknowledgedAt?: number;
  /** True if the reply said that nothing was written. */
  isRefused?: boolean;
  /** The result of an earlier audit, which must never change. */
  wasFound?: boolean;
}

export interface Found {
  readonly numbers: ReadonlySet<number>;
  /** All accounts start at 0. */
  readonly balances: readonly number[];
}

export interface Crash {
  readonly at: number;
  /** The period before the last acknowledged write whose writes may be lost. With 0, none may be. */
  readonly mayLoseMs: number;
}

export interface Audit {
  readonly violations: string[];
  /** The acknowledged writes that are missing, and the period that they cover. */
  readonly lost: number;
  readonly lostMs: number;
}

/** `crash` is the only crash since the previous audit, if there was one. */
export function audit(writes: readonly Write[], found: Found, crash?: Crash): Audit {
  const violations: string[] = [];
  const isFound = ({ number }: Write) => found.numbers.has(number);
  const report = (problem: string, some: readonly Write[]) => {
    if (some.length > 0) violations.push(`${problem}: ${some.map(({ number }) => number)}`);
  };

  const expected = found.balances.map(() => 0);
  for (const { transfer } of writes.filter(isFound)) {
    if (transfer === undefined) continue;
    expected[transfer.from] -= transfer.amount;
    expected[transfer.to] += transfer.amount;
  }
  if (expected.some((balance, at) => balance !== found.balances[at])) {
    violations.push(`a transaction is split: the balances are ${found.balances}, not ${expected}`);
  }
  report(
    "refused writes exist",
    writes.filter((write) => write.isRefused && isFound(write)),
  );
  report(
    "writes have changed since the previous audit",
    writes.filter((write) => write.wasFound === !isFound(write)),
  );

  const acknowledged = writes.filter(
    ({ wasFound, acknowledgedAt }) => wasFound === undefined && acknowledgedAt !== undefined,
  );
  const lost = acknowledged.filter((write) => !isFound(write));
  if (crash === undefined || crash.mayLoseMs === 0 || lost.length === 0) {
    report("acknowledged writes are lost", lost);
    return { violations, lost: lost.length, lostMs: 0 };
  }
  report(
    "writes from after the crash are lost",
    lost.filter(({ sentAt }) => sentAt > crash.at),
  );
  const firstLostAt = Math.min(...lost.map(({ acknowledgedAt }) => acknowledgedAt!));
  report(
    "writes have survived an earlier write that is lost",
    acknowledged.filter(
      (write) => isFound(write) && write.sentAt > firstLostAt && write.acknowledgedAt! < crash.at,
    ),
  );
  // From a reply to a request, so that delays in the clients cannot lengthen the period.
  const lostMs = Math.max(0, ...lost.map(({ sentAt }) => Math.ceil(sentAt - firstLostAt)));
  if (lostMs > crash.mayLoseMs) violations.push(`the writes of ${lostMs} ms are lost`);
  return { violations, lost: lost.length, lostMs };
}
