// Formats numbers and times for the console.

const BYTE_UNITS = ["B", "KiB", "MiB", "GiB", "TiB"];

const threeDigits = (value: number): number => Number(value.toPrecision(value < 1000 ? 3 : 4));

export const formatCount = (count: number): string => Math.round(count).toLocaleString("en");

export const formatRate = (rate: number): string =>
  rate.toLocaleString("en", { notation: "compact", maximumSignificantDigits: 3 });

export function formatBytes(bytes: number): string {
  const power = bytes < 1 ? 0 : Math.min(Math.floor(Math.log2(bytes) / 10), BYTE_UNITS.length - 1);
  return `${threeDigits(bytes / 1024 ** power)} ${BYTE_UNITS[power]}`;
}

export function formatSeconds(seconds: number): string {
  if (seconds >= 1) return `${threeDigits(seconds)} s`;
  return seconds >= 0.001 ? `${threeDigits(seconds * 1e3)} ms` : `${threeDigits(seconds * 1e6)} µs`;
}

/** Formats a time in ms since the Unix epoch as the local time of day, such as 14:05:09. */
export const formatTime = (ms: number): string => new Date(ms).toLocaleTimeString("en-GB");
