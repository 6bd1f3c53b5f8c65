/**
 * The report that voters send each other to compare their delays. It has a channel of its own. A
 * report is a u8 of flags and three integers in microseconds. Further bytes are ignored.
 */
import { FieldReader, FieldWriter } from "../../base/fields.ts";

/** The channel of the reports is the full name of the group, followed by this text. */
export const DELAY_CHANNEL = "\ndelay";

export interface DelayReport {
  /** The sender's monotonic time, in ms. */
  readonly sentAt: number;
  /**
   * `sentAt` of the receiver's last report, plus the time since that report arrived. The receiver's
   * time minus this value is a round-trip time.
   */
  readonly echo: number | undefined;
  /** The sender's delay. Undefined if the sender can neither be judged nor take over now. */
  readonly delayMs: number | undefined;
  /** True if the sender considers the receiver slow. */
  readonly isReceiverSlow: boolean;
}

const FLAG = { hasEcho: 1, hasDelay: 2, isReceiverSlow: 4 } as const;

export function encodeReport({ sentAt, echo, delayMs, isReceiverSlow }: DelayReport): Uint8Array {
  const writer = new FieldWriter().u8(
    (echo === undefined ? 0 : FLAG.hasEcho) |
      (delayMs === undefined ? 0 : FLAG.hasDelay) |
      (isReceiverSlow ? FLAG.isReceiverSlow : 0),
  );
  for (const ms of [sentAt, echo ?? 0, delayMs ?? 0]) writer.integer(Math.round(ms * 1000));
  return writer.done();
}

/** Throws MALFORMED_REQUEST. */
export function decodeReport(packet: Uint8Array): DelayReport {
  const reader = new FieldReader(packet);
  const flags = reader.u8();
  const readMs = (): number => reader.integer() / 1000;
  const [sentAt, echo, delayMs] = [readMs(), readMs(), readMs()];
  return {
    sentAt,
    echo: (flags & FLAG.hasEcho) === 0 ? undefined : echo,
    delayMs: (flags & FLAG.hasDelay) === 0 ? undefined : delayMs,
    isReceiverSlow: (flags & FLAG.isReceiverSlow) !== 0,
  };
}
