import { t } from "../base/i18n.ts";
import { Icon } from "../ui/Icon.tsx";
import { describePlace, type Place } from "./place.ts";

/** Location links to a map, and loads none: a tile server would learn the place and the reader's address. */
export function Location({ place }: { place: Place }) {
  const { title, detail, url } = describePlace(place);
  return (
    <div className="file location">
      <span className="file-icon">
        <Icon name="place" />
      </span>
      <span className="file-text">
        <bdi>{title}</bdi>
        <small>
          <bdi>{detail}</bdi>
        </small>
        <a href={url} target="_blank" rel="noopener noreferrer">
          {t("Open in OpenStreetMap")}
        </a>
      </span>
    </div>
  );
}
