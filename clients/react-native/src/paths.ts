// The core names files by path, and Expo by URL.

export const urlOf = (path: string): string => `file://${path.split("/").map(encodeURIComponent).join("/")}`;

/** Returns the path of a `file:` URL, without a trailing slash. */
export const pathOf = (url: string): string => decodeURIComponent(url.replace(/^file:\/*/, "/")).replace(/\/+$/, "");

export const parentOf = (path: string): string => path.slice(0, path.lastIndexOf("/"));

export const nameOf = (path: string): string => path.slice(path.lastIndexOf("/") + 1);
