/** Runs `ringlet compare`, so that tests can check its verdict against the checker's. */
import { runHere } from "../helpers/run-in-process.ts";
import { keyName } from "./checker.ts";

interface Listed {
  readonly database: number;
  readonly name?: string;
  readonly nameBase64?: string;
}

/** Returns the exit code, and the sorted names of the keys that differ or were not verified. */
export async function verdictOf(a: { address: string }, b: { address: string }) {
  const words = ["compare", a.address, b.address, "--json", "--expiry-tolerance", "0"];
  const { code, stdout, stderr } = await runHere(words);
  if (stdout === "") throw new Error(stderr);
  const { differences, unverified, problems } = JSON.parse(stdout);
  const namesOf = (items: Listed[]) =>
    items
      .map(({ database, name, nameBase64 }) => {
        const key = name === undefined ? Buffer.from(nameBase64!, "base64") : Buffer.from(name);
        return keyName(database, key.toString("latin1"));
      })
      .sort();
  return { code, differing: namesOf(differences), unverified: namesOf(unverified), problems };
}

/** Returns the verdict that a comparison must reach if exactly these keys differ. */
export const expectedVerdict = (differing: readonly string[]) => ({
  code: differing.length === 0 ? 0 : 1,
  differing: differing.toSorted(),
  unverified: [],
  problems: [],
});
