/**
 * The script and the style sheet of the console. The build replaces the compiled form of this file
 * with one that contains the bundle of src/console/, so the node reads no files of the package.
 */
export const script: string = "";
export const styles: string = "";
