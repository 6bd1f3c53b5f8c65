// Finds the line that makes a file invalid YAML. A parser often reports a later position, and
// describes the error in its own terms.

/** An error in one line. Lines and columns start at 1. */
export interface Fault {
  readonly line: number;
  readonly column: number;
  readonly message: string;
}

/** Returns the first line that is invalid by itself, or undefined if there is none. */
export function findFault(text: string): Fault | undefined {
  for (const [i, line] of text.split("\n").entries()) {
    const fault = faultOf(line);
    if (fault !== undefined) return { line: i + 1, ...fault };
  }
  return undefined;
}

/** Splits a line into its prefix (a list hyphen, a key with its colon) and its value. */
const LINE = /^( *(?:- +)?(?:[\w-]+:(?: +|$))?)(.*)$/;

function faultOf(line: string): Omit<Fault, "line"> | undefined {
  const [, head = "", value = ""] = LINE.exec(line) ?? [];
  const say = (message: string) => ({ column: head.length + 1, message });
  if (/^(<{7}|={7}|>{7})( |$)/.test(line)) {
    return say("this line is from a merge of two versions: keep one of them, without such lines");
  }
  if (/^ *```/.test(line)) {
    return say("there are several blocks between ```: keep the one that is the configuration");
  }
  if (/^\[[\w-]+\]$/.test(line)) {
    return say("write the name of the pool with a colon, as in ringlet:, and its keys below it");
  }
  if (value === "" || value.startsWith("#")) return undefined;
  const [first = ""] = value;
  if (`"'`.includes(first)) {
    const isClosed = first === '"' ? /^"(?:[^"\\]|\\.)*"/ : /^'(?:[^']|'')*'/;
    return isClosed.test(value)
      ? undefined
      : say(`a ${first} is not closed: end the value with one`);
  }
  if ("[{".includes(first)) {
    const end = first === "[" ? "]" : "}";
    return value.includes(end)
      ? undefined
      : say(`a ${first} is not closed: end the list with ${end}, or put the value in quotes`);
  }
  if ("@`%&*!|>,]}".includes(first)) {
    return say(`a value that begins with ${first} must be in quotes`);
  }
  if (head.trim() === "") {
    return say(
      "this is not a key with a value: write a colon and a space after the key, as in rack: r1",
    );
  }
  return /: |:$/.test(value.replace(/ #.*$/, ""))
    ? say("a value with a colon and a space in it must be in quotes")
    : undefined;
}
