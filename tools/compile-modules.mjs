// Runs the AssemblyScript compiler once for each argument, which is a JSON array of its arguments.
// One process serves them all, because loading the optimizer takes longer than a small module.
import { main } from "assemblyscript/asc";

const { stdout, stderr } = process;
for (const args of process.argv.slice(2)) {
  const { error } = await main(JSON.parse(args), { stdout, stderr });
  if (error) {
    process.exitCode = 1;
    break;
  }
}
