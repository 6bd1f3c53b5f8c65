/**
 * The error for a violated Raft invariant. The member must stop applying entries, and an operator
 * should inspect its log.
 */
import { RingletError } from "../base/errors.ts";

export class RaftError extends RingletError {}
