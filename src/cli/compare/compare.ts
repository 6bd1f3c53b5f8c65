// Implements `ringlet compare`.

import { Progress } from "../../backup/progress.ts";
import { compareSides } from "../../migration/compare/comparison.ts";
import { Findings, type Result } from "../../migration/compare/findings.ts";
import type { Server } from "../../migration/compare/server.ts";
import { loadCodec } from "../../runtime/node/codec.ts";
import { CannotAskError } from "../refusals.ts";
import { ProgressLines, type ProgressStream } from "../snapshot/progress.ts";
import type { CompareOptions } from "./compare-options.ts";
import { openSide } from "./open-side.ts";
import { reportJson, reportText } from "./report.ts";

/** The same codes as those of diff and cmp. */
const EXIT_CODES: Readonly<Record<Result, number>> = { equal: 0, different: 1, incomplete: 2 };
const SIGNALS = ["SIGINT", "SIGTERM"] as const;

/** Resolves to the report and the exit code. Rejects with CannotAskError if it cannot start. */
export async function compare(
  options: CompareOptions,
  stream: ProgressStream,
): Promise<{ readonly text: string; readonly code: number }> {
  const lines = new ProgressLines(stream);
  const parts = { codec: loadCodec(), progress: new Progress(lines), opened: [] as Server[] };
  const findings = new Findings(options.maxListed);
  const print = options.isJson ? reportJson : reportText;
  const closeAll = (reason: string) => {
    for (const server of parts.opened) server.close(reason);
  };
  const interrupt = () => closeAll("it was interrupted");
  try {
    const a = await openSide("A", options.a, parts);
    const b = await openSide("B", options.b, parts);
    if (a.isSameAs(b)) {
      throw new CannotAskError(
        `A (${a.at}) and B (${b.at}) are the same server or cluster, so nothing was compared. Check the addresses`,
      );
    }
    for (const signal of SIGNALS) process.once(signal, interrupt);
    await compareSides(a, b, findings, { ...options, progress: parts.progress });
    return { text: print(findings, options), code: EXIT_CODES[findings.result] };
  } catch (error) {
    if (!(error instanceof CannotAskError && options.isJson)) throw error;
    findings.addProblem(error.message);
    return { text: print(findings, options), code: EXIT_CODES.incomplete };
  } finally {
    for (const signal of SIGNALS) process.off(signal, interrupt);
    closeAll("it has ended");
    lines.clear();
  }
}
