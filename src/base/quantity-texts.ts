// Formats counts and sizes for display.

export const numberText = (value: number): string => Math.round(value).toLocaleString("en-US");

export function bytesText(bytes: number): string {
  const units = ["bytes", "KiB", "MiB", "GiB", "TiB"];
  const step = bytes < 1024 ? 0 : Math.min(4, Math.floor(Math.log2(bytes) / 10));
  const value = bytes / 1024 ** step;
  return `${value.toFixed(step === 0 || value >= 100 ? 0 : 1)} ${units[step]}`;
}

export function percent(share: number): string {
  return `${(share * 100).toFixed(1)} %`;
}
