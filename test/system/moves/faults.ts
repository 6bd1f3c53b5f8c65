/** Replaces methods of the product, to break it on purpose. */
import { vi } from "vitest";

// biome-ignore lint/suspicious/noExplicitAny: the faults replace methods of any signature
type Method = (...args: any[]) => any;

/** Replaces a method until the test ends. The replacement gets the original, bound to the object. */
export function replace<Instance extends object>(
  { prototype }: { prototype: Instance },
  name: keyof Instance,
  replacement: (original: Method, ...args: Parameters<Method>) => unknown,
): void {
  const methods = prototype as Record<string, Method>;
  const original = methods[name as string]!;
  vi.spyOn(methods, name as string).mockImplementation(function (this: Instance, ...args) {
    return replacement(original.bind(this), ...args);
  });
}

export const textOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString("latin1");

export const edited = (bytes: Uint8Array, from: string, to: string): Uint8Array =>
  Buffer.from(textOf(bytes).replace(from, to), "latin1");
