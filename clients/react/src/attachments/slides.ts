// Zooming, panning and swiping, on PhotoSwipe. The viewer has its own controls, in the user's language.
import PhotoSwipe, { type SlideData } from "photoswipe";
import { mirror } from "../base/i18n.ts";

/** A taller picture opens at its top and as wide as fits, and the wheel scrolls it. */
const ratioMax = 2.5;
const isLong = ({ width = 0, height = 0 }: SlideData = {}): boolean => height > ratioMax * width;

interface Options {
  place: HTMLElement;
  /** What each slide shows until `fill` is called. */
  placeholders: readonly SlideData[];
  first: number;
  moved: (index: number) => void;
  close: () => void;
}

export type Slides = ReturnType<typeof openSlides>;

export function openSlides({ place, placeholders, first, moved, close }: Options) {
  // PhotoSwipe always runs from left to right.
  const mirrored = (index: number) => (mirror(1) > 0 ? index : placeholders.length - 1 - index);
  const dataSource = placeholders.map((_, i) => placeholders[mirrored(i)]!);
  const swipe = new PhotoSwipe({
    dataSource,
    index: mirrored(first),
    appendToEl: place,
    getViewportSizeFn: () => ({ x: place.clientWidth, y: place.clientHeight }),
    padding: { top: 0, left: 0, right: 0, bottom: 64 },
    initialZoomLevel: ({ itemData, fit, fill }) => (isLong(itemData) ? fill : fit),
    secondaryZoomLevel: ({ initial, fill }) => Math.max(2 * initial, fill),
    maxZoomLevel: ({ initial }) => Math.max(4 * initial, 2),
    showHideAnimationType: "none",
    imageClickAction: "zoom",
    tapAction: false,
    loop: false,
    errorMsg: "",
    ...{ arrowKeys: false, escKey: false, trapFocus: false, returnFocus: false }, // the dialog does these
    ...{ arrowPrev: false, arrowNext: false, close: false, counter: false, preloader: false, zoom: false },
  });
  swipe.on("initialZoomPan", ({ slide }) => {
    if (isLong(slide.data)) slide.pan.y = slide.bounds.min.y;
  });
  swipe.on("change", () => {
    swipe.options.wheelToZoom = !isLong(swipe.currSlide?.data);
    moved(mirrored(swipe.currIndex));
  });
  swipe.on("keydown", (event) => {
    const { key, target } = event.originalEvent;
    const step = key === "ArrowLeft" ? -1 : key === "ArrowRight" ? 1 : 0;
    const zoomed = !!swipe.currSlide && swipe.currSlide.currZoomLevel > swipe.currSlide.zoomLevels.initial;
    if ((target as Element).closest(".viewer .dialog, video")) event.preventDefault();
    else if (step && !zoomed) swipe.goTo(swipe.currIndex + step);
  });
  swipe.on("close", close);
  swipe.init();
  swipe.element?.removeAttribute("role");
  return {
    show: (index: number) => swipe.goTo(mirrored(index)),
    toggleZoom: () => swipe.toggleZoom(),
    fill(index: number, slide: SlideData) {
      if (dataSource[mirrored(index)]?.src === slide.src) return;
      dataSource[mirrored(index)] = slide;
      swipe.refreshSlideContent(mirrored(index));
    },
    destroy() {
      swipe.off("close", close);
      swipe.destroy();
    },
  };
}
