// A uPlot chart that follows the width of its container and the theme.
import { Component, createRef, el, h } from '../dom.js';
import { currentTheme } from '../theme.js';

// Only views with a chart pay for the library.
const library = () => import('../third_party/uplot/uPlot.esm.js').then((module) => module.default);

/** options({uPlot, color, axis}) returns uPlot's options; color('accent') resolves a colour of the theme. */
export const plot = ({ id, ...props }) => h(Plot, { ...props, key: `${id} ${currentTheme()}` });

class Plot extends Component {
  container = createRef();

  async componentDidMount() {
    const uPlot = await library();
    const container = this.container.current;
    if (!container) return; // the user has left the view
    const color = (name) => {
      container.style.color = `var(--${name})`; // a canvas knows neither variables nor light-dark()
      const resolved = getComputedStyle(container).color;
      container.style.color = '';
      return resolved;
    };
    const font = `12px ${getComputedStyle(container).fontFamily}`;
    const axis = { font, stroke: color('muted'), grid: { stroke: color('line'), width: 1 }, ticks: { show: false } };
    const size = () => ({ width: container.clientWidth, height: this.props.height });
    const cursor = { y: false, drag: { x: false, y: false } };
    this.chart = new uPlot({ ...size(), cursor, ...this.props.options({ uPlot, color, axis }) }, this.props.data, container);
    this.observer = new ResizeObserver(() => this.chart.setSize(size()));
    this.observer.observe(container);
  }

  componentDidUpdate() {
    this.chart?.setData(this.props.data);
  }

  componentWillUnmount() {
    this.observer?.disconnect();
    this.chart?.destroy();
  }

  render({ label, height }) {
    return el('div.plot', { ref: this.container, role: 'img', 'aria-label': label, style: { minHeight: `${height}px` } });
  }
}
