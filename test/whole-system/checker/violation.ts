// The rules of the checker. It imports nothing of the product, and takes its limits from the manual.

export const RULES = {
  progress: "While a majority is unharmed, clients behind the balancer succeed within 10 s.",
  answers: "No process exits by itself, and after the faults every process answers.",
  recovery: "After the faults, every client succeeds.",
  readiness: "A member whose probes have failed for 10 s is not ready if those of another succeed.",
  "closed subscribers": "Such a member has closed its subscribers.",
  "delivered messages": "The subscribers of members that serve hear each other.",
  "false Healthy": "No member says Healthy beside a lasting fault that costs redundancy.",
  "Healthy again": "After the faults, all members say Healthy.",
  "wrong bytes": "Values and messages arrive as they were written.",
  "message order": "The messages of a connection arrive at most once, and in order.",
  "undone write": "No acknowledged write is undone.",
  "lost job": "No acknowledged job is lost.",
  "repeated write": "A slow write runs once.",
  memory: "Memory stays within the manual's budget and its stated additions.",
} as const;

export type Rule = keyof typeof RULES;

export interface Violation {
  readonly rule: Rule;
  readonly text: string;
}

export const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;
