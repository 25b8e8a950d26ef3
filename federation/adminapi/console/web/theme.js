// Light or dark: the system's choice, until the user makes one.

const key = 'causeway-theme';
const systemDark = matchMedia('(prefers-color-scheme: dark)');
const root = document.documentElement;

export const currentTheme = () => root.dataset.theme ?? (systemDark.matches ? 'dark' : 'light');

export function restoreTheme() {
  withStorage((storage) => {
    if (storage.getItem(key)) root.dataset.theme = storage.getItem(key);
  });
}

export function toggleTheme() {
  root.dataset.theme = currentTheme() === 'dark' ? 'light' : 'dark';
  withStorage((storage) => storage.setItem(key, root.dataset.theme));
}

function withStorage(use) {
  try {
    use(localStorage);
  } catch {
    // The browser blocks storage: the choice lasts until the page is closed.
  }
}
