// The percentages of a vote, for the displays and the console. Like screen.js, it targets browsers from 2016.
/* exported shares */
"use strict";

// Returns each total's share, rounded by the largest remainder method so that they add up to 100%. Equal totals always
// get equal shares, even if the sum then falls slightly short.
function shares(totals, decimals) {
    const sum = totals.reduce((a, b) => a + b, 0), all = 100 * Math.pow(10, decimals);
    if (sum === 0)
        return totals;
    const exact = totals.map(total => total / sum * all), whole = exact.map(Math.floor);
    const order = exact.map((_, i) => i).sort((a, b) => exact[b] - whole[b] - exact[a] + whole[a] || totals[b] - totals[a]);
    let left = all - whole.reduce((a, b) => a + b, 0);
    for (let i = 0, equal; i < order.length; i += equal.length) {
        equal = order.filter(one => totals[one] === totals[order[i]]);
        left -= equal.length;
        if (left < 0)
            break;
        equal.forEach(one => whole[one]++);
    }
    return whole.map(share => share / all);
}
