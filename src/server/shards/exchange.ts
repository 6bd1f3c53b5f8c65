/** The two ends of a call that is in progress. */
import type { Origin } from "../../engine/origin.ts";
import type { Answer, Call } from "./calls.ts";

/** The caller's end of a call. */
export class Exchange {
  /** The member that was asked. */
  readonly member: string;
  readonly #signal: (signal: "more" | "cancel") => void;
  readonly #answers: Answer[] = [];
  #take: ((answer: Answer) => void) | undefined;
  /** True once the last answer has arrived. */
  isOver = false;
  /** The client for which the call was sent, until the call is cancelled. */
  origin: Origin | undefined;

  constructor(member: string, signal: (signal: "more" | "cancel") => void) {
    this.member = member;
    this.#signal = signal;
  }

  /** The size of the answers that have arrived and have not been taken. */
  get heldBytes(): number {
    return this.#answers.reduce((sum, { bytes }) => sum + bytes.length, 0);
  }

  receive(answer: Answer): void {
    this.isOver = answer.kind !== "part" && answer.kind !== "blocked";
    const take = this.#take;
    this.#take = undefined;
    if (take === undefined) this.#answers.push(answer);
    else take(answer);
  }

  next(): Promise<Answer> {
    return new Promise((resolve) => {
      const answer = this.#answers.shift();
      if (answer === undefined) this.#take = resolve;
      else resolve(answer);
    });
  }

  /** Asks for the part after one that was taken. */
  askForMore(): void {
    if (!this.isOver) this.#signal("more");
  }

  /** Asks the member to stop. A last answer still arrives. */
  cancel(): void {
    this.origin = undefined;
    if (!this.isOver) this.#signal("cancel");
  }
}

/** The end of a call at the member that runs it. */
export class ServedCall {
  readonly from: string;
  readonly call: Call;
  readonly send: (answer: Answer) => void;
  /** Set if the caller no longer waits, or if this member can no longer serve it. */
  cancelledBy: "caller" | "member" | undefined;
  /** The number of parts that were sent and that the caller has not taken yet. */
  partsAhead = 0;
  /** Called when `cancelledBy` or `partsAhead` has changed. */
  onSignal: (() => void) | undefined;

  constructor(from: string, call: Call, send: (answer: Answer) => void) {
    this.from = from;
    this.call = call;
    this.send = send;
  }

  sendPart(bytes: Uint8Array): void {
    this.partsAhead++;
    this.send({ kind: "part", bytes });
  }

  askForMore(): void {
    this.partsAhead--;
    this.onSignal?.();
  }

  cancel(by: "caller" | "member"): void {
    if (this.cancelledBy !== "caller") this.cancelledBy = by;
    this.onSignal?.();
  }
}
