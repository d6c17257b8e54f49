export const slug = { deterministic: true, call: (text) => text.toLowerCase().replace(' ', '-') };
export const product = { start: 1, step: (total, value) => total * value };
