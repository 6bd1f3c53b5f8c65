// The Cranfield collection: 1,400 abstracts on aeronautics, and 225 questions with graded
// relevance judgments.

import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { MissingProgramError } from "./processes.ts";

export const TOP = 10;
const FILES = ["cran.all.1400", "cran.qry", "cranqrel"];

export interface Cranfield {
  readonly documents: readonly { id: number; title: string; body: string }[];
  readonly questions: readonly Question[];
}

export interface Question {
  readonly words: readonly string[];
  /** The relevance of each relevant document, from 1 to 4. */
  readonly gains: Map<number, number>;
}

export function readCranfield(folder: string | undefined): Cranfield {
  if (folder === undefined || !FILES.every((file) => existsSync(join(folder, file)))) {
    throw new MissingProgramError(`pass --cranfield with a folder that has ${FILES.join(", ")}`);
  }
  const [abstracts, queries, judgments] = FILES.map((file) =>
    readFileSync(join(folder, file), "latin1"),
  );
  const documents = records(abstracts!).map((record, i) => ({
    id: i + 1,
    title: section(record, "T"),
    body: section(record, "W"),
  }));
  const questions = records(queries!).map((record) => ({
    words: section(record, "W").match(/\w+/g)!,
    gains: new Map<number, number>(),
  }));
  // Grade 1 is a complete answer, and 4 is of minimum interest. Grade -1 is not counted.
  for (const [, question, id, grade] of judgments!.matchAll(/^(\d+) +(\d+) +([1-4])/gm)) {
    questions[Number(question) - 1]!.gains.set(Number(id), 5 - Number(grade));
  }
  return { documents, questions };
}

/** Returns the mean normalized discounted cumulative gain of one ranking for each question. */
export function meanNdcg({ questions }: Cranfield, rankings: readonly number[][]): number {
  const discounted = (gains: number[]) =>
    gains.slice(0, TOP).reduce((sum, gain, rank) => sum + gain / Math.log2(rank + 2), 0);
  const total = questions.reduce((sum, { gains }, i) => {
    const ideal = discounted([...gains.values()].sort((a, b) => b - a));
    return sum + discounted(rankings[i]!.map((id) => gains.get(id) ?? 0)) / ideal;
  }, 0);
  return total / questions.length;
}

const records = (text: string): string[] => text.split(/^\.I .*$/m).slice(1);

function section(record: string, letter: string): string {
  const parts = record.split(/^\.([TABW])\s*$/m);
  return parts[parts.indexOf(letter) + 1]!.trim();
}
