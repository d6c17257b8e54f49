/** How long a blob's URL stays valid. It gives the browser time to start saving the file. */
const SAVE_MS = 60_000;

/** Hands a file to the browser's downloads. */
export function save(blob: Blob, name: string): void {
  const link = document.createElement('a');
  link.download = name;
  // The URL has the console's origin. With this type, no browser renders what is behind it.
  link.href = URL.createObjectURL(new Blob([blob], { type: 'application/octet-stream' }));
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), SAVE_MS);
}
