package invite

import "time"

const Reservation = reservation

func (c *Controller) SetClock(now func() time.Time) { c.now = now }
