// Parses the time of `ringlet bucket restore --at`.

import { unwrapped } from "../../runtime/node/bucket/bucket-options.ts";
import { quote, UsageError } from "../arguments/given.ts";

/**
 * Returns the time in ms since the Unix epoch. A time without a zone is refused, because the
 * operator, the log and this machine may each use another one. Throws UsageError.
 */
export function parseTime(given: string, now: number): number {
  const text = unwrapped(given).replace(/\s+/g, " ").replaceAll("\u2212", "-").toUpperCase();
  const time = unixTime(text) ?? timeAgo(text, now) ?? calendarTime(text);
  if (time !== undefined && time >= 0) return time;
  throw new UsageError(
    `--at cannot be ${quote(given)}: give a date, a time and a zone in quotes, as in "2027-01-05 14:02:10Z", a Unix time, or an age such as "10m ago"`,
  );
}

/** Further digits are dropped, so that the result is never later than the given time. */
const millisecondsOf = (fraction = ""): number => Number(fraction.slice(0, 3).padEnd(3, "0"));

/** Reads seconds or milliseconds. Shorter numbers are more likely a date without separators. */
function unixTime(text: string): number | undefined {
  if (/^\d{13}$/.test(text)) return Number(text);
  const [, seconds, fraction] = /^@?(\d{10})(?:\.(\d+))?$/.exec(text) ?? [];
  return seconds === undefined ? undefined : Number(seconds) * 1000 + millisecondsOf(fraction);
}

const UNIT_MS = { S: 1000, M: 60_000, H: 3_600_000, D: 86_400_000 } as const;
const AMOUNT = /(\d+(?:\.\d+)?) ?(S|SECS?|SECONDS?|M|MINS?|MINUTES?|H|HOURS?|D|DAYS?)(?![A-Z]) ?/g;

function timeAgo(text: string, now: number): number | undefined {
  if (!/^\d/.test(text) || text.replace(AMOUNT, "") !== "AGO") return undefined;
  let ms = 0;
  for (const [, amount, unit] of text.matchAll(AMOUNT)) {
    ms += Number(amount) * UNIT_MS[unit![0] as keyof typeof UNIT_MS];
  }
  return Math.floor(now - ms);
}

const CALENDAR = /^(\d{4}-\d\d-\d\d)[T ](\d\d?):(\d\d)(?::(\d\d)(?:[.,](\d+))?)? ?(.*)$/;
const OFFSET = /^(?:UTC|GMT)? ?([+-])(\d\d?)(?::?([0-5]\d))?$/;
const MAX_OFFSET_HOURS = 14;

function calendarTime(text: string): number | undefined {
  const [, date, hours = "", minutes, seconds = "00", fraction, zone = ""] =
    CALENDAR.exec(text) ?? [];
  const clock = `${date}T${hours.padStart(2, "0")}:${minutes}:${seconds}`;
  const asUtc = Date.parse(`${clock}Z`) + millisecondsOf(fraction);
  // Date.parse() accepts February 30.
  if (Number.isNaN(asUtc) || !new Date(asUtc).toISOString().startsWith(clock)) return undefined;
  if (/^(Z|UTC|GMT)$/.test(zone)) return asUtc;
  const [, sign, zoneHours, zoneMinutes = 0] = OFFSET.exec(zone) ?? [];
  if (Number(zoneHours) <= MAX_OFFSET_HOURS) {
    const offsetMs = Number(zoneHours) * UNIT_MS.H + Number(zoneMinutes) * UNIT_MS.M;
    return sign === "+" ? asUtc - offsetMs : asUtc + offsetMs;
  }
  if (!/^(?![AP]M)[A-Z/_]*$/.test(zone)) return undefined;
  const bare = text.slice(0, text.length - zone.length).trim();
  const problem = zone === "" ? "needs a time zone" : "does not accept the names of time zones";
  throw new UsageError(
    `--at ${problem}: write "${bare}Z" for UTC, or add the offset from UTC, as in "${bare}+01:00"`,
  );
}
