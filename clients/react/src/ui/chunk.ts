import { useEffect, useState } from "react";

/** Returns a hook that fetches a module once it is wanted. The hook returns undefined until the module has arrived. */
export function chunk<Module>(load: () => Promise<Module>): (wanted: boolean, failed?: () => void) => Module | undefined {
  let loaded: Module | undefined;
  return function useChunk(wanted, failed) {
    const [module, setModule] = useState(loaded);
    useEffect(() => {
      if (!wanted || module) return;
      load().then(
        (arrived) => {
          loaded = arrived;
          setModule(arrived);
        },
        () => failed?.(),
      );
    }, [wanted]);
    return wanted ? module : undefined;
  };
}
