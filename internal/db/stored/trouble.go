package stored

// ClassIntermittent is the class of a reported trouble that spans several outages of a destination.
const ClassIntermittent = "intermittent"
