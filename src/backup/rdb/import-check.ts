// Verifies an import: reads the written keys back, and adds up the results of all nodes.

import { stringOf } from "../../codec/resp-value.ts";
import type { Verification } from "../../digest/verification.ts";
import { itemsOf } from "../../native-snapshot/commands/reply-values.ts";
import type { CheckedFile } from "./look-through.ts";
import type { NodeConnection } from "./node-connection.ts";
import { StampRules } from "./own-writes.ts";
import { ReadBack } from "./read-back.ts";
import { Suspects, type Trial } from "./suspects.ts";
import { trialOf } from "./trial-keys.ts";

/** Suspects are examined at the end of the import, or when a node has this many. */
const MAX_SUSPECTS = 20_000;

/** The verification of the keys of one node. */
export class ImportCheck {
  readonly readBack: ReadBack;
  readonly #node: NodeConnection;
  readonly #verification: Verification;
  readonly #suspects: Suspects;
  readonly #trial: Trial;

  private constructor(
    node: NodeConnection,
    verification: Verification,
    rules: StampRules,
    suspects: Suspects,
    trial: Trial,
  ) {
    this.readBack = new ReadBack(node, rules);
    this.#node = node;
    this.#verification = verification;
    this.#suspects = suspects;
    this.#trial = trial;
  }

  /** Must be called before the first write. `write` imports a file without verifying it. */
  static async begin(
    checked: CheckedFile,
    node: NodeConnection,
    verification: Verification,
    write: (file: CheckedFile) => Promise<unknown>,
  ): Promise<ImportCheck> {
    const rules = await StampRules.of(node);
    const suspects = await Suspects.watch(node, verification, rules);
    const trial = trialOf(checked, node, write);
    const check = new ImportCheck(node, verification, rules, suspects, trial);
    check.readBack.isStandalone = (await node.info("ring")).get("ring_enabled") !== "1";
    if (await node.hasBackend()) check.readBack.skipsAs = "backend";
    else await check.readAtQuorum();
    return check;
  }

  /** Raises the read level of the connection. Must be called again for a new connection. */
  async readAtQuorum(): Promise<void> {
    const levels = await this.#node.ask("RINGLET", "CONSISTENCY");
    const read = levels.type === "map" ? levels.entries[0]?.[1] : itemsOf(levels)[1];
    if (stringOf(read) !== "DC_ONE") return;
    await this.#node.ask("RINGLET", "CONSISTENCY", "READ", "DC_QUORUM");
  }

  /** Counts the results that have arrived. Their keys will not be written again. */
  confirm(): void {
    const { verified, skipped, skipsAs, suspects } = this.readBack;
    this.#verification.verified += verified;
    if (skipsAs !== undefined) this.#verification.skip(skipsAs, skipped);
    for (const suspect of suspects) this.#suspects.list.push(suspect);
    this.readBack.clear();
  }

  get mustSettle(): boolean {
    return this.#suspects.list.length >= MAX_SUSPECTS;
  }

  /** Examines the keys that have not matched. The connection must be idle, and changes its database. */
  async settle(): Promise<void> {
    await this.#suspects.settle(this.#trial);
    if (this.#suspects.isUnreadable) this.readBack.skipsAs ??= "unreadable";
  }
}
